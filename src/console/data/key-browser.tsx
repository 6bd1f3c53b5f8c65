// The key browser: a searchable list of keys beside the value of the selected key.

import { useCallback, useState } from "preact/hooks";
import { count } from "../../cli/status/member-cells.ts";
import { Problem } from "../parts.tsx";
import type { Connection } from "./connection.ts";
import { type FoundKey, findKeys, type KeySearch } from "./key-search.ts";
import { cellOf, KEY_TYPES, labelOf } from "./key-types.ts";
import { KeyValue } from "./key-value.tsx";
import { type Page, usePages } from "./use-pages.ts";

const FIRST_DATABASES = Array.from({ length: 16 }, (_, index) => index);

/** Lists the databases that have keys. The list is empty if the user may not run INFO. */
async function findDatabases(connection: Connection): Promise<Page<number>> {
  const [info] = await connection.send([["INFO", "keyspace"]]);
  const lines = typeof info === "string" ? [...info.matchAll(/^db(\d+):/gm)] : [];
  return { items: lines.map(([, index]) => Number(index)) };
}

interface Props {
  readonly connection: Connection;
  readonly onSelect: (database: number) => void;
  /** The keys and the value are read again whenever this number changes. */
  readonly revision?: number;
}

export function KeyBrowser({ connection, onSelect, revision = 0 }: Props) {
  const [text, setText] = useState("");
  const [search, setSearch] = useState<KeySearch>({ text, type: "" });
  const [selected, setSelected] = useState<FoundKey>();
  const keys = usePages(
    useCallback(() => findKeys(connection, search), [connection, search]),
    revision,
  );
  const used = usePages(useCallback(() => findDatabases(connection), [connection]));
  const databases = [...new Set([...FIRST_DATABASES, ...used.items, connection.database])];
  // The selected key may have been replaced by a key of another type.
  const listed = keys.items.find(({ name }) => name === selected?.name);
  if (listed !== undefined && listed.type !== selected?.type) setSelected(listed);
  const submit = (event: Event) => {
    event.preventDefault();
    setSearch({ ...search, text });
  };
  const selectDatabase = (database: number) => {
    setSelected(undefined);
    onSelect(database);
  };
  return (
    <div class="browser">
      <section class="card" aria-label="Keys">
        <form class="toolbar" onSubmit={submit}>
          <label class="grows">
            Key or pattern
            <input
              id="pattern"
              type="search"
              placeholder="user:*"
              autocomplete="off"
              autocapitalize="off"
              spellcheck={false}
              value={text}
              onInput={(event) => setText(event.currentTarget.value)}
            />
          </label>
          <label>
            Type
            <select
              id="type"
              value={search.type}
              onChange={(event) => setSearch({ text, type: event.currentTarget.value })}
            >
              <option value="">all</option>
              {[...KEY_TYPES].map(([name, { label }]) => (
                <option key={name} value={name}>
                  {label}
                </option>
              ))}
            </select>
          </label>
          <label>
            Database
            <select
              id="database"
              value={connection.database}
              onChange={(event) => selectDatabase(Number(event.currentTarget.value))}
            >
              {databases
                .sort((one, other) => one - other)
                .map((index) => (
                  <option key={index}>{index}</option>
                ))}
            </select>
          </label>
          <button type="submit">Search</button>
        </form>
        <Problem text={keys.problem} />
        <ul class="keys" onKeyDown={moveFocus}>
          {keys.items.map((key, i) => (
            <li key={key.name}>
              <button
                type="button"
                tabIndex={i === 0 ? 0 : -1}
                aria-current={key.name === selected?.name}
                onClick={() => setSelected({ ...key })}
              >
                <span class="data">{cellOf(key.name)}</span>
                <span class="type">{labelOf(key.type)}</span>
              </button>
            </li>
          ))}
        </ul>
        <p class="more muted">
          {keys.isLoading
            ? "Searching…"
            : keys.problem === undefined &&
              `${count(keys.items.length, "key")}${keys.loadMore ? " so far" : ""}`}
          {keys.loadMore && (
            <button type="button" onClick={keys.loadMore}>
              Scan more
            </button>
          )}
        </p>
      </section>
      {selected ? (
        <KeyValue
          key={selected.name}
          connection={connection}
          selected={selected}
          revision={revision}
        />
      ) : (
        <p class="card placeholder muted">Select a key to see its value.</p>
      )}
    </div>
  );
}

/** Moves through the list with the arrow keys. Tab leaves the list. */
function moveFocus(event: KeyboardEvent): void {
  if (event.key !== "ArrowDown" && event.key !== "ArrowUp") return;
  event.preventDefault();
  const item = (event.target as HTMLElement).closest("li");
  const neighbour =
    event.key === "ArrowDown" ? item?.nextElementSibling : item?.previousElementSibling;
  neighbour?.querySelector("button")?.focus();
}
