// The smoke test of `ringlet/web`, which runs in every runtime.

import { createClient } from "ringlet/web";

/**
 * Runs the checks against the node whose web listener is at `url`. Returns the number of checks
 * that passed.
 */
export async function smoke(url) {
  let checks = 0;
  const check = (is, expected) => {
    if (String(is) !== String(expected)) throw new Error(`${is} in place of ${expected}`);
    checks++;
  };
  const client = createClient({ url, password: "secret" });
  const text = (bytes) => new TextDecoder().decode(bytes);
  await client.del("smoke");
  await client.set("smoke", "grüß dich");
  check(text(await client.get("smoke")), "grüß dich");
  const long = "x".repeat(300_000);
  await client.set("smoke", long);
  check(text(await client.get("smoke")) === long, true);
  const sums = await Promise.all(
    Array.from({ length: 100 }, () => client.execute(["STRLEN", "smoke"])),
  );
  check(
    sums.every((sum) => sum === 300_000),
    true,
  );
  check(await client.execute(["INCR", "smoke"]).catch(({ code }) => code), "ERR");
  await client.close();
  check(await client.get("smoke").catch(({ code }) => code), "CLOSED");

  const wrong = createClient({ url, password: "guess" });
  check(await wrong.get("smoke").catch(({ code }) => code), "WRONGPASS");
  await wrong.close();
  return checks;
}
