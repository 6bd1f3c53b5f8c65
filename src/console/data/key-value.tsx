// Shows the value of one key.

import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { age } from "../../base/ages.ts";
import type { Bytes } from "../../client/text/bytes.ts";
import { formatCount } from "../format.ts";
import { Problem, Statistics, Table } from "../parts.tsx";
import type { Connection } from "./connection.ts";
import { cellOf, KEY_TYPES, labelOf, type Row } from "./key-types.ts";
import { type KeyPart, readKey } from "./read-key.ts";
import { usePages } from "./use-pages.ts";

interface Props {
  readonly connection: Connection;
  readonly name: Bytes;
  readonly revision: number;
}

/** Reads the key again whenever `revision` changes, and when the key expires. */
export function KeyValue({ connection, name, revision }: Props) {
  const [expiries, setExpiries] = useState(0);
  const { items, problem, loadMore } = usePages(
    useCallback(() => readKey(connection, name), [connection, name]),
    revision + expiries,
  );
  const [first] = items;
  const section = useRef<HTMLElement>(null);
  // On a narrow screen, the value is below the list of keys.
  useEffect(() => section.current!.firstElementChild!.scrollIntoView({ block: "nearest" }), []);
  const [, setTicks] = useState(0);
  const expiresAt = first?.expiresAt;
  useEffect(() => {
    if (typeof expiresAt !== "number") return undefined;
    const countdown = setInterval(() => {
      (expiresAt > Date.now() ? setTicks : setExpiries)((count) => count + 1);
    }, 1000);
    return () => clearInterval(countdown);
  }, [expiresAt]);
  return (
    <section class="card value" aria-label="Value" ref={section}>
      <h2 class="data">{cellOf(name)}</h2>
      {first && <Statistics values={metadataOf(first)} />}
      <Problem text={problem} />
      {first && (
        // biome-ignore lint/a11y/noNoninteractiveTabindex: the keyboard must be able to scroll it
        <div class="contents" tabIndex={0} data-takes-focus>
          <Contents type={first.type} rows={items.flatMap(({ rows }) => rows)} />
        </div>
      )}
      {loadMore && (
        <p class="more">
          <button type="button" onClick={loadMore}>
            Load more
          </button>
        </p>
      )}
    </section>
  );
}

function Contents({ type, rows }: { type: string; rows: readonly Row[] }) {
  const head = KEY_TYPES.get(type)!.head;
  if (head === undefined) return <pre class="data">{rows.join("")}</pre>;
  return (
    <Table head={head}>
      {rows.map((row, i) => (
        <tr key={i}>
          {row.map((cell, j) => (
            <td key={j} class="data">
              {cell}
            </td>
          ))}
        </tr>
      ))}
    </Table>
  );
}

function metadataOf({ type, size, expiresAt }: KeyPart): Record<string, string> {
  const sizeLabel = KEY_TYPES.get(type)!.size?.[1];
  return {
    Type: labelOf(type),
    ...(sizeLabel && { [sizeLabel]: formatCount(size!) }),
    Expires: expiryOf(expiresAt),
  };
}

function expiryOf(expiresAt: number | null): string {
  if (expiresAt === null) return "never";
  return expiresAt > Date.now() ? `in ${age(expiresAt - Date.now())}` : "expired";
}
