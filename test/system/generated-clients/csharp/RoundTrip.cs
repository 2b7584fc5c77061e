// Writes and reads back values with the generated C# client.
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Org.OpenAPITools.Api;
using Org.OpenAPITools.Client;
using Org.OpenAPITools.Extensions;

var builder = Host.CreateApplicationBuilder();
var address = new Uri(Environment.GetEnvironmentVariable("KVORUM_URL")!);
builder.ConfigureApi(options => options.AddApiHttpClients(client => client.BaseAddress = address));
var api = builder.Build().Services.GetRequiredService<IDefaultApi>();
var values = new Dictionary<string, byte[]>
{
    ["c# a/../b +é"] = Enumerable.Range(0, 256).Select(index => (byte)index).ToArray(),
    ["c# empty"] = [],
};
foreach (var (key, value) in values)
{
    var stored = await api.PutValueAsync(key, new FileParameter(new MemoryStream(value)));
    if (stored.Created()?.Key != key) throw new Exception($"{key}: {stored.StatusCode} {stored.RawContent}");
    var found = new MemoryStream();
    await (await api.GetValueAsync(key)).Ok()!.CopyToAsync(found);
    if (!found.ToArray().SequenceEqual(value)) throw new Exception($"{key}: {found.Length} bytes came back");
}
