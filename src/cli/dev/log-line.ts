// Converts a node's JSON log lines (see log.ts) into readable text.

/**
 * Converts `{"level":"warn","msg":"Text.","node":"a"}` to `warn: Text. (node a)`. Returns any other
 * line unchanged.
 */
export function readableLog(line: string): string {
  let fields: unknown;
  try {
    fields = JSON.parse(line);
  } catch {
    return line;
  }
  if (typeof fields !== "object" || fields === null || !("msg" in fields)) return line;
  const { level, time: _, msg, ...rest } = fields as Record<string, unknown>;
  const details = Object.entries(rest).map(([name, value]) => `${name} ${plain(value)}`);
  return `${level}: ${msg}${details.length === 0 ? "" : ` (${details.join(", ")})`}`;
}

function plain(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value);
}
