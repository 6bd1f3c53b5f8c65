import { Console } from "node:console";
import { PassThrough } from "node:stream";
import { expect, it } from "vitest";
import { atLevel } from "../../../src/base/logger.ts";

it("prints the messages of its level to a console, with fields only if there are any", () => {
  const output = new PassThrough({ encoding: "utf8" });
  const log = atLevel(new Console(output), "info");
  log.debug("Hidden.");
  log.info("Plain.");
  log.warn("Detailed.", { keys: 1 });
  expect(output.read()).toBe("Plain.\nDetailed. { keys: 1 }\n");
});
