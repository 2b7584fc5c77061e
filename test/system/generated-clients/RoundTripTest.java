import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.openapitools.client.ApiClient;
import org.openapitools.client.api.DefaultApi;

/** Writes and reads back values with the generated Java client. */
class RoundTripTest {
  @Test
  void storesAndReadsBack() throws Exception {
    ApiClient client = new ApiClient();
    client.setBasePath(System.getenv("KVORUM_URL"));
    DefaultApi api = new DefaultApi(client);
    byte[] allBytes = new byte[256];
    for (int i = 0; i < allBytes.length; i++) allBytes[i] = (byte) i;
    Map<String, byte[]> values = Map.of("java a/../b +é", allBytes, "java empty", new byte[0]);
    for (Map.Entry<String, byte[]> entry : values.entrySet()) {
      String key = entry.getKey();
      Path file = Files.createTempFile("value", "");
      Files.write(file, entry.getValue());
      assertEquals(key, api.putValue(key, file.toFile(), null, null, null, null, null, null).getKey());
      Path read = api.getValue(key, null, null, null, null, null, null, null, null).toPath();
      assertArrayEquals(entry.getValue(), Files.readAllBytes(read));
    }
  }
}
