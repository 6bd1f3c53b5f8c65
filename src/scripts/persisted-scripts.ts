/**
 * Persists the script cache, for a node that restarts without its clients noticing. Each script has
 * one entry, which is written when the script is added or is first loaded with SCRIPT LOAD.
 *
 *   key     AREA.functions, 2, the digest as 40 hexadecimal digits
 *   value   u64 position in the order of writing, u8 1 if it came from SCRIPT LOAD, the source code
 */
import { FieldReader, FieldWriter } from "../base/fields.ts";
import { fromLatin1, latin1 } from "../base/latin1.ts";
import type { Logger } from "../base/logger.ts";
import { AREA, type Change, type Persistence } from "../store/persistence.ts";
import type { Scripts } from "./scripts.ts";

const FROM = Uint8Array.of(AREA.functions, 2);
const TO = Uint8Array.of(AREA.functions, 3);

const keyOf = (digest: string) => Uint8Array.of(...FROM, ...fromLatin1(digest));

/** Restores the stored scripts without compiling them, and stores every later change. */
export async function persistScripts(
  scripts: Scripts,
  persistence: Persistence,
  log: Logger,
): Promise<void> {
  const stored = (await persistence.scan(FROM, TO)).map(({ key, value }) => {
    const reader = new FieldReader(value);
    const [position, isLoaded, code] = [reader.u64(), reader.u8() === 1, reader.bytes()];
    return { digest: latin1(key.subarray(FROM.length)), position, isLoaded, code };
  });
  stored.sort((a, b) => Number(a.position - b.position));
  let position = stored.at(-1)?.position ?? 0n;

  // A failure costs a client only a NOSCRIPT error later, so the command does not fail.
  const write = (change: Change) => {
    persistence.write([change], true).catch((error: unknown) => {
      log.warn("Could not store a change to the script cache.", { error: String(error) });
    });
  };
  scripts.persistCache(stored, {
    added({ digest, isLoaded, code }) {
      const fields = new FieldWriter().u64(++position).u8(isLoaded ? 1 : 0);
      write({ kind: "put", key: keyOf(digest), value: fields.bytes(code).done() });
    },
    evicted: ({ digest }) => write({ kind: "delete", key: keyOf(digest) }),
    cleared: () => write({ kind: "clear", from: FROM, to: TO }),
  });
}
