/** Converts the first letter to upper case, so that a message can start a sentence. */
export const capitalised = (text: string): string =>
  `${text.charAt(0).toUpperCase()}${text.slice(1)}`;
