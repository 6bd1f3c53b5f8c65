// Parses the commands that can be typed in the terminal of `ringlet dev`.

export type Order =
  | { readonly kind: "start" | "kill"; readonly node: number }
  | { readonly kind: "delay"; readonly ms: number }
  | { readonly kind: "cut"; readonly datacenter: string }
  | { readonly kind: "status" | "ring" | "heal" | "quit" | "nothing" }
  | { readonly kind: "wrong"; readonly message: string };

export const COMMANDS_TEXT = "status, ring, kill <node>, start <node> or quit";

/** With a longer delay, the handshake between two nodes would time out. */
const MAX_DELAY_MS = 2000;

/** Parses one line. `nodes` is the number of nodes in all datacenters. */
export function parseDevCommand(line: string, nodes: number, datacenters = 1): Order {
  const [word = "", which, ...more] = line.trim().toLowerCase().split(/\s+/);
  if (word === "") return { kind: "nothing" };
  if (word === "delay" || word === "cut" || word === "heal") {
    return parseLinkCommand(word, [which, ...more].join(" "), datacenters);
  }
  if (more.length === 0) {
    if (word === "kill" || word === "start") {
      const node = Number(which);
      if (Number.isInteger(node) && node >= 1 && node <= nodes) return { kind: word, node };
      return wrong(`Which node? Type ${word} and a number from 1 to ${nodes}.`);
    }
    if (which === undefined) {
      if (word === "exit") return { kind: "quit" };
      if (word === "status" || word === "ring" || word === "quit") return { kind: word };
    }
  }
  const ofLink = datacenters > 1 ? "delay <ms>, cut, heal, " : "";
  return wrong(`Unknown command. Type ${ofLink}${COMMANDS_TEXT}.`);
}

function parseLinkCommand(
  kind: "delay" | "cut" | "heal",
  rest: string,
  datacenters: number,
): Order {
  if (datacenters === 1) {
    return wrong(`${kind} changes the link between datacenters. Run ringlet dev --datacenters 2.`);
  }
  if (kind === "heal") return rest === "" ? { kind } : wrong("Type only heal. It ends all cuts.");
  if (kind === "cut") {
    const number = rest === "" ? datacenters : Number(/^(?:dc)?(\d)$/.exec(rest)?.[1]);
    return number >= 1 && number <= datacenters
      ? { kind, datacenter: `dc${number}` }
      : wrong(`Which datacenter? Type cut and a name from dc1 to dc${datacenters}.`);
  }
  const [, amount, unit] = /^(\d+(?:\.\d+)?) ?(ms|s)?$/.exec(rest) ?? [];
  const ms = Math.round(Number(amount) * (unit === "s" ? 1000 : 1));
  return ms <= MAX_DELAY_MS
    ? { kind, ms }
    : wrong(`How long? Type delay and 0 to ${MAX_DELAY_MS} milliseconds, as in delay 60.`);
}

const wrong = (message: string): Order => ({ kind: "wrong", message });
