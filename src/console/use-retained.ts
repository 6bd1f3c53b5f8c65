// State that outlasts its view, so that the user finds a view as they left it.

import { createContext } from "preact";
import { useContext, useState } from "preact/hooks";

/** The values by name. A page with only one view needs no provider. */
export const Retained = createContext<Map<string, unknown> | undefined>(undefined);

/** Like useState(). `name` must be unique in the page. */
export function useRetained<T>(name: string, initial: T): [T, (value: T) => void] {
  const retained = useContext(Retained);
  const [value, setValue] = useState(retained?.has(name) ? (retained.get(name) as T) : initial);
  retained?.set(name, value);
  return [value, setValue];
}
