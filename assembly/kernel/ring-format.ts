// Records whether the ring has switched to the format that has all types. Before the switch, some
// members may understand only strings, and hashes without field expiry.

export let hasAllTypes: bool = false;

export function setAllTypes(enabled: u32): void {
  hasAllTypes = enabled != 0;
}
