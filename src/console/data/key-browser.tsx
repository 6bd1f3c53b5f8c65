// The key browser: a searchable list of keys beside the value of the selected key.

import { useCallback, useState } from "preact/hooks";
import { count } from "../../cli/status/member-cells.ts";
import type { Bytes } from "../../client/text/bytes.ts";
import { Problem } from "../parts.tsx";
import { useRetained } from "../use-retained.ts";
import type { Connection } from "./connection.ts";
import { findDatabases, findKeys, type KeySearch } from "./key-search.ts";
import { cellOf, KEY_TYPES, labelOf } from "./key-types.ts";
import { KeyValue } from "./key-value.tsx";
import { usePages } from "./use-pages.ts";

const FIRST_DATABASES = Array.from({ length: 16 }, (_, index) => index);

interface Selection {
  readonly database: number;
  readonly name: Bytes;
}

interface Props {
  readonly connection: Connection;
  readonly onSelect: (database: number) => void;
  /** The keys and the value are read again whenever this number changes. */
  readonly revision?: number;
}

export function KeyBrowser({ connection, onSelect, revision = 0 }: Props) {
  const { database } = connection;
  const [text, setText] = useRetained("pattern", "");
  const [search, setSearch] = useRetained<KeySearch>("search", { text, type: "" });
  const [selection, setSelection] = useRetained<Selection | undefined>("selection", undefined);
  const selected = selection?.database === database ? selection.name : undefined;
  const [searches, setSearches] = useState(0);
  const [clicks, setClicks] = useState(0);
  const keys = usePages(
    useCallback(() => findKeys(connection, search), [connection, search]),
    revision,
  );
  const used = usePages(
    useCallback(() => findDatabases(connection), [connection]),
    revision + searches,
  );
  const databases = [...new Set([...FIRST_DATABASES, ...used.items, database])];
  const startSearch = (type: string) => {
    setSearch({ text, type });
    setSearches(searches + 1);
  };
  const submit = (event: Event) => {
    event.preventDefault();
    startSearch(search.type);
  };
  const select = (name: Bytes) => {
    setSelection({ database, name });
    setClicks(clicks + 1);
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
              data-takes-focus
              value={text}
              onInput={(event) => setText(event.currentTarget.value)}
            />
          </label>
          <label>
            Type
            <select
              id="type"
              value={search.type}
              onChange={(event) => startSearch(event.currentTarget.value)}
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
              value={database}
              onChange={(event) => onSelect(Number(event.currentTarget.value))}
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
                aria-current={key.name === selected}
                onClick={() => select(key.name)}
              >
                <span class="data">{cellOf(key.name)}</span>
                <span class="type">{labelOf(key.type)}</span>
              </button>
            </li>
          ))}
        </ul>
        <p class="more muted">
          <span role="status" tabIndex={-1} data-takes-focus>
            {keys.isLoading
              ? "Searching…"
              : keys.problem === undefined &&
                `${count(keys.items.length, "key")}${keys.loadMore ? " so far" : ""}`}
          </span>
          {keys.loadMore && (
            <button type="button" onClick={keys.loadMore}>
              Scan more
            </button>
          )}
        </p>
      </section>
      {selected !== undefined ? (
        <KeyValue
          key={`${database} ${selected}`}
          connection={connection}
          name={selected}
          revision={revision + searches + clicks}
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
