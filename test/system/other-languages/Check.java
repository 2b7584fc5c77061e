/** Writes and reads back edge-case data, then writes continuously until it is stopped. */
void main() throws Exception {
  Store store = new Store(List.of(System.getenv("KVORUM_URL").split(",")), null);
  byte[] all = new byte[256];
  for (int i = 0; i < all.length; i++) all[i] = (byte) i;
  Map<String, byte[]> values = Map.of("java a/../b +é", all, "java empty", new byte[0]);
  for (var entry : values.entrySet()) {
    store.put(entry.getKey(), entry.getValue());
    byte[] read = store.get(entry.getKey()).orElseThrow();
    if (!Arrays.equals(read, entry.getValue())) throw new Exception(entry.getKey() + " is another");
  }
  if (store.get("java absent").isPresent()) throw new Exception("an absent key has a value");
  IO.println("ready");
  int number = 0;
  while (store.get("stop").isEmpty()) {
    number += 1;
    store.put("number", String.valueOf(number).getBytes());
  }
  IO.println("last " + number);
}
