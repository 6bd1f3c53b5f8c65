// GEOADD key [NX | XX] [CH] longitude latitude member …

import { fromLatin1 } from "../../base/latin1.ts";
import { type Call, type Command, ONE_KEY, syntaxError } from "../../store/command.ts";
import { runWords, type Word } from "../kernel-words.ts";
import { readPlace } from "./coordinates.ts";
import { scoreOf } from "./grid.ts";

export const geoadd: Command = {
  name: "geoadd",
  arity: -5,
  syntax: "key [NX | XX] [CH] longitude latitude member [longitude latitude member ...]",
  flags: ["write", "denyoom"],
  keys: ONE_KEY,
  dynomite: { takes: true },
  group: "geo",
  since: "3.2.0",
  complexity: "O(log(N)) for each member, N being the number of members",
  summary: "Adds members to a geospatial index (a sorted set), or updates their coordinates.",
  ring: { format: "allTypes" },
  kernel: { file: "geo", isShortcut: true, outsideRing: true },
  run: addPlaces,
};

/** Adds the members with ZADD, encoding their coordinates as scores. */
function addPlaces(call: Call): void {
  const { args, reply } = call;
  let first = 2;
  const options: string[] = [];
  for (; first < args.length; first++) {
    const word = args.word(first);
    if (word !== "nx" && word !== "xx" && word !== "ch") break;
    if (!options.includes(word)) options.push(word);
  }
  if ((args.length - first) % 3 !== 0 || (options.includes("nx") && options.includes("xx"))) {
    throw syntaxError();
  }
  const words: Word[] = [ZADD, call.key(1)];
  for (const option of options) words.push(fromLatin1(option));
  for (let i = first; i < args.length; i += 3) {
    words.push(scoreOf(readPlace(call, i)), call.key(i + 2));
  }
  reply.raw(runWords(call, words));
}

const ZADD = fromLatin1("zadd");
