// Loads a list from the node page by page.

import { useEffect, useRef, useState } from "preact/hooks";

export interface Page<Item> {
  readonly items: readonly Item[];
  /** Loads the next page. Undefined on the last page. */
  readonly next?: LoadPage<Item> | undefined;
}

export type LoadPage<Item> = () => Promise<Page<Item>>;

export interface Pages<Item> {
  readonly items: readonly Item[];
  readonly isLoading: boolean;
  readonly problem?: string | undefined;
  /** Appends the next page. Undefined if there is none. */
  readonly loadMore?: (() => void) | undefined;
}

/** Starts again whenever `first` changes, and then ignores the responses to earlier requests. */
export function usePages<Item>(first: LoadPage<Item>): Pages<Item> {
  const [pages, setPages] = useState<Pages<Item>>({ items: [], isLoading: true });
  const latest = useRef<object | undefined>(undefined);
  useEffect(() => {
    const append = async (before: readonly Item[], load: LoadPage<Item>) => {
      const request = {};
      latest.current = request;
      // The button for the next page stays, so that it retains the keyboard focus.
      setPages({ items: before, isLoading: true, loadMore: load === first ? undefined : () => {} });
      const loaded = await load().then(
        ({ items: added, next }): Pages<Item> => {
          const items = [...before, ...added];
          return { items, isLoading: false, loadMore: next && (() => void append(items, next)) };
        },
        ({ message }: Error) => ({ items: before, isLoading: false, problem: message }),
      );
      if (latest.current === request) setPages(loaded);
    };
    void append([], first);
  }, [first]);
  return pages;
}
