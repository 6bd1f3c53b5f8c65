/**
 * Writes a message as a server-sent event. Readers differ in how they handle line breaks:
 * EventSource joins all `data` lines of an event, while @upstash/redis treats every line that
 * starts with "data: " as a message of its own. EventSource sends GET, and @upstash/redis sends
 * POST.
 */

/** `fields`: the type, the pattern if any, the channel, and last the message or count. */
export type EventFormat = (fields: readonly string[]) => string;

const LINE_BREAK = /\r\n|\r|\n/g;

/**
 * One `data` line for each line of text, as the HTML standard specifies. The space after the colon
 * is optional. A continuation line that contains a comma omits it, so that a reader of single lines
 * cannot mistake that line for a message.
 */
export const standardEvent: EventFormat = (fields) => {
  const [first, ...rest] = fields.join(",").split(LINE_BREAK);
  const continued = rest.map((line) => `data:${/^(?! ).*,/s.test(line) ? "" : " "}${line}\n`);
  return `data: ${first}\n${continued.join("")}\n`;
};

/** Exactly one line. Line breaks in channels and patterns are percent-encoded, as in the URL. */
export const singleLineEvent: EventFormat = (fields) => {
  const names = fields.slice(0, -1).join(",").replace(LINE_BREAK, encodeURIComponent);
  return `data: ${names},${asSingleLine(fields.at(-1)!)}\n\n`;
};

/**
 * Returns one line that @upstash/redis, which parses JSON, reads as the same value as `message`.
 */
function asSingleLine(message: string): string {
  if (message.search(LINE_BREAK) === -1) return message;
  try {
    JSON.parse(message);
    // Valid JSON has line breaks only as white space.
    return message.replace(LINE_BREAK, " ");
  } catch {
    return JSON.stringify(message);
  }
}
