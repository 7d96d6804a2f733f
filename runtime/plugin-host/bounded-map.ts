// Least-recently-written eviction for plain maps.

/** Sets the value, and evicts the entry that was set longest ago if the map then has more than `limit`. */
export function setBounded<Value>(map: Map<string, Value>, key: string, value: Value, limit: number): void {
  map.delete(key);
  map.set(key, value);
  if (map.size <= limit) return;
  const [oldest = key] = map.keys();
  map.delete(oldest);
}
