// Sends every command through every door as a user who may use only the keys and channels "own:*".
// The calls are derived from each command's documented syntax, not from its key positions.
import { createConnection } from "node:net";
import { describe, expect, it } from "vitest";
import { WebSocket } from "ws";
import type { Node } from "../../../src/runtime/node/create-node.ts";
import { connect, MODE_NAMES, MODES } from "./nodes.ts";

const SECRET = "classified";
const NAMES = /^(key\d?|newkey|(source|dest)(key)?|destination|src|dst|(shard)?channel)$/;
/** Commands whose key or channel argument is not accessed. */
const ONLY_NAMED = /^(cluster keyslot|[ps]?unsubscribe|pubsub )/;

/** Returns the words of one call, with the optional parts that name keys. */
function wordsOf(syntax: string): string[] {
  const bare = (word: string) => word.replace(/:.*/, "");
  const namesKey = (part: string) => part.split(" ").some((word) => NAMES.test(bare(word)));
  const innermost = /[[<]([^[\]<>]*)[\]>]/;
  while (innermost.test(syntax)) {
    syntax = syntax.replace(innermost, (whole, inner: string) => {
      const choices = inner.split("|").map((choice) => choice.trim());
      if (whole.startsWith("<")) return choices.find(namesKey) ?? choices[0]!;
      return inner.includes("...") ? "" : (choices.find(namesKey) ?? "");
    });
  }
  return syntax.split(" ").filter(Boolean).map(bare);
}

/** Returns the calls with one forbidden name each, and the calls of commands without names. */
function callsOf({ served }: Node, withAdmin = false) {
  const [forbidden, others]: string[][][] = [[], []];
  for (const { fullName, facts, subcommands } of served.dispatcher.table.allRows()) {
    // As in Redis, administrative commands are granted by the command rules alone.
    if ((facts.flags.includes("admin") && !withAdmin) || subcommands !== undefined) continue;
    const name = fullName.replace("|", " ");
    const words = wordsOf(facts.syntax ?? "");
    // A later STOREDIST or KEYS would replace the forbidden key.
    const endAfter = (secretAt: number) => {
      const end = words.findIndex((word, at) => at > secretAt && /^(STOREDIST|KEYS)$/.test(word));
      return end < 0 || !/STORE|port/.test(words[secretAt - 1] ?? "") ? undefined : end;
    };
    const call = (secretAt: number) => [
      ...name.split(" "),
      ...words.slice(0, endAfter(secretAt)).map((word, at) => {
        if (NAMES.test(word)) return at === secretAt ? "secret:string" : "own:key";
        if (word === "pattern") return "*";
        if (word === "prefix") return "secret:";
        return word === "index" && name.startsWith("ft.")
          ? "secrets"
          : word.replace(/^[a-z].*/, "1");
      }),
    ];
    const places = [...words.keys()].filter((at) => NAMES.test(words[at]!));
    if (places.length === 0 || ONLY_NAMED.test(name)) others!.push(call(-1));
    else forbidden!.push(...places.map(call));
  }
  return { forbidden: forbidden!, others: others! };
}

const encode = (commands: string[][]) =>
  commands
    .map((words) => `*${words.length}\r\n${words.map((w) => `$${w.length}\r\n${w}\r\n`).join("")}`)
    .join("");

/** Each sends requests on a new connection of a user, and resolves to everything that it receives. */
function overTcp({ address }: Node, user: string, requests: string): Promise<string> {
  const socket = createConnection(address).setEncoding("latin1");
  socket.write(`AUTH ${user} pw\r\n${requests}QUIT\r\n`);
  return socket.toArray().then((parts) => parts.join(""));
}

function overWebSocket({ webAddress }: Node, user: string, requests: string): Promise<string> {
  const socket = new WebSocket(`ws://127.0.0.1:${webAddress!.port}/`);
  let text = "";
  socket.on("open", () => socket.send(Buffer.from(`AUTH ${user} pw\r\n${requests}QUIT\r\n`)));
  socket.on("message", (bytes: Buffer) => (text += bytes.toString("latin1")));
  return new Promise((resolve) => socket.on("close", () => resolve(text)));
}

const linesOf = (replies: string) => replies.split("\r\n").slice(1, -2);

/** Each returns one line for each call. */
const DOORS: Record<string, (node: Node, user: string, calls: string[][]) => Promise<string[]>> = {
  TCP: async (node, user, calls) => linesOf(await overTcp(node, user, encode(calls))),
  "inline commands": async (node, user, calls) =>
    linesOf(await overTcp(node, user, calls.map((words) => `${words.join(" ")}\r\n`).join(""))),
  "pipelines with allowed commands": async (node, user, calls) => {
    const requests = encode(calls.flatMap((words) => [["INCR", "own:count"], words]));
    return linesOf(await overTcp(node, user, requests)).filter((_, at) => at % 2 === 1);
  },
  transactions: async (node, user, calls) => {
    const requests = encode(calls.flatMap((words) => [["MULTI"], words, ["DISCARD"]]));
    return linesOf(await overTcp(node, user, requests)).filter((_, at) => at % 3 === 1);
  },
  scripts: async (node, user, calls) => {
    const script = ["EVAL", "return redis.pcall(unpack(ARGV))", "1", "own:key"];
    const requests = encode(calls.map((words) => [...script, ...words]));
    return linesOf(await overTcp(node, user, requests));
  },
  WebSocket: async (node, user, calls) => linesOf(await overWebSocket(node, user, encode(calls))),
  HTTP: async ({ webAddress }, user, calls) => {
    const response = await fetch(`http://127.0.0.1:${webAddress!.port}/pipeline`, {
      method: "POST",
      headers: { authorization: `Basic ${btoa(`${user}:pw`)}` },
      body: JSON.stringify(calls),
    });
    const replies = (await response.json()) as { error?: string }[];
    return replies.map((reply) => (reply.error ? `-${reply.error}` : JSON.stringify(reply)));
  },
};

/** Refusals that come before the permission check, for commands that a door never runs. */
const NEVER_RUN: Record<string, RegExp> = {
  scripts: /^-ERR (This Redis command is not allowed|Unknown Redis command|the script uses a key)/,
  transactions: /^-ERR Command not allowed inside a transaction/,
  HTTP: /^-ERR /,
};

describe.each(MODE_NAMES)("on %s", (mode) => {
  it("no command reads or writes a forbidden key through any door", async () => {
    const nodes = await MODES[mode]({ webListen: "127.0.0.1:0", answerAs: "any" });
    const admin = connect(nodes[0]!).send;
    await admin("ACL SETUSER app on >pw ~own:* &own:* +@all -@admin");
    await admin("ACL SETUSER control on >pw ~own:* ~secret:* &own:* +@all -@admin");
    await admin(`SET secret:string ${SECRET}`);
    await admin(`HSET secret:${SECRET} field ${SECRET}`);
    await admin("FT.CREATE secrets PREFIX 1 secret: SCHEMA field TAG");
    const state = () =>
      Promise.all(
        ["GET secret:string", `HGETALL secret:${SECRET}`, "FT._LIST"].map((l) => admin(l)),
      );
    const before = await state();
    const node = nodes.at(-1)!;
    const { forbidden, others } = callsOf(node);
    expect(forbidden.length).toBeGreaterThan(250);

    for (const [door, run] of Object.entries(DOORS)) {
      const calls = forbidden.filter(
        ([name]) => door !== "HTTP" || !/subscribe|watch|ringlet/.test(name!),
      );
      const lines = await run(node, "app", calls);
      const allowed = calls
        .map((words, at) => `${words.join(" ")} => ${lines[at]}`)
        .filter((_, at) => !/^-NOPERM/.test(lines[at]!) && !NEVER_RUN[door]?.test(lines[at]!));
      expect(allowed, door).toEqual([]);
      const [control] = await run(node, "control", [["STRLEN", "secret:string"]]);
      expect(control, door).not.toMatch(/NOPERM/);
    }
    const searches = [
      ["FT.SEARCH", "secrets", "*"],
      ["CLUSTER", "GETKEYSINSLOT", "1", "1"],
    ];
    for (const words of [...others, ...searches]) {
      const replies = await overTcp(node, "app", encode([words]));
      expect(replies, words.join(" ")).not.toContain(SECRET);
    }
    expect(await overTcp(node, "control", encode(searches))).toContain(SECRET);
    expect(await state()).toEqual(before);

    // A user with every key and command, but not in the database in which connections start.
    await admin("ACL SETUSER tenant on >pw ~* &* +@all db=1");
    const onKeys = forbidden.filter(([name]) => !/publish|subscribe/.test(name!));
    for (const [door, run] of Object.entries(DOORS)) {
      if (door === "pipelines with allowed commands" || door === "inline commands") continue;
      const calls = onKeys.filter(([name]) => door !== "HTTP" || !/watch|ringlet/.test(name!));
      const lines = await run(node, "tenant", calls);
      const isRefused = (line: string) =>
        line === "-NOPERM No permissions to access database" || NEVER_RUN[door]?.test(line);
      const allowed = calls.filter((_, at) => !isRefused(lines[at]!));
      expect(allowed, door).toEqual([]);
    }
    for (const words of [...callsOf(node, true).others, ...searches]) {
      const replies = await overTcp(node, "tenant", encode([words, ["SELECT", "1"], words]));
      expect(replies, words.join(" ")).not.toContain(SECRET);
    }
    expect(await state()).toEqual(before);
  });
});
