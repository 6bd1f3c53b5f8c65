// Tests the commands without keys that a ring member refuses at its memory limit.
import { expect, it } from "vitest";
import { useMode } from "../helpers/modes.ts";

const connect = useMode("ring");

it("FUNCTION LOAD needs free memory", async () => {
  const client = connect();
  const library = "#!lua name=lib\nredis.register_function('f', function() end)";
  await client.config("SET", "maxmemory", 1);
  await expect(client.function("LOAD", library)).rejects.toThrow(/^OOM/);
  expect(await client.function("LIST")).toEqual([]);
  await client.config("SET", "maxmemory", 0);
  expect(await client.function("LOAD", library)).toBe("lib");
});
