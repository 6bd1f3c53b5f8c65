// A TextDecoder drops a leading byte order mark by default, which changes the names of user data.
import { readdirSync, readFileSync } from "node:fs";
import { expect, it } from "vitest";

it.each(["base", "client", "edge", "local", "offline"])(
  "src/%s has a bare TextDecoder only for JSON",
  (layer) => {
    const folder = new URL(`../../src/${layer}/`, import.meta.url);
    const found = readdirSync(folder, { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts"))
      .flatMap((name) =>
        readFileSync(new URL(name, folder), "utf8")
          .split("\n")
          .filter((line) => line.includes("new TextDecoder()") && !/JSON\.parse|^\s*\*/.test(line))
          .map((line) => `${name}: ${line}`),
      );
    expect(found, "use decodeUtf8() of src/base/utf8.ts").toEqual([]);
  },
);
