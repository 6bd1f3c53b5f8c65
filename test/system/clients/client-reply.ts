/** Checks CLIENT REPLY through a socket, for the tests of each kind of cluster. */
import { expect } from "vitest";
import type { RawClient } from "../differential/raw-client.ts";

/** The keys must not exist. Two keys with different owners exercise the routing as well. */
export async function expectSilentPipelines(
  client: RawClient,
  keys: readonly string[],
  count = 100,
) {
  const lines = (text: string) => text.split(", ").map((line) => line.split(" "));
  const forEachKey = (text: string) => keys.flatMap((key) => lines(text.replaceAll("@", key)));
  const often = (text: string) => Array.from({ length: count }, () => forEachKey(text)).flat();
  const bulk = (value: number) => `$${`${value}`.length}\r\n${value}\r\n`;
  client.begin([
    ...forEachKey("SET @ 0"),
    ...lines("CLIENT REPLY OFF"),
    ...often("INCR @, GET @, SET @:copy v"),
    ...forEachKey("NOSUCH, MULTI, INCR @, EXEC, EVAL return(redis.call('INCR',KEYS[1])) 1 @"),
    ...forEachKey("WATCH @, MULTI, DECRBY @ 2, EXEC, BLPOP @:none 0.001, GET @"),
    ...lines("CLIENT REPLY ON"),
    ...forEachKey("GET @"),
    ...often("CLIENT REPLY SKIP, INCR @"),
    ...often("CLIENT REPLY SKIP, LPOP @, GET @"),
    ...lines("CLIENT REPLY SKIP, PING, ECHO end"),
  ]);
  const expected = [
    ...keys.map(() => "+OK\r\n"),
    "+OK\r\n",
    ...keys.map(() => bulk(count)),
    ...often("GET @").map(() => bulk(2 * count)),
    "$3\r\nend\r\n",
  ];
  expect(await client.receive(expected.length)).toEqual(expected);
}
