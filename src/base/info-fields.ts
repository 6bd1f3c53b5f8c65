/** Returns the "name:value" lines of a reply to INFO, by name. */
export const infoFieldsOf = (text: string): Map<string, string> =>
  new Map(Array.from(text.matchAll(/^(\w+):(.*)$/gm), ([, name, value]) => [name!, value!]));
