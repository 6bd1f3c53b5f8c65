// Whether a table of Lua is a list: it has no other keys than whole numbers from 1 on.

import { next, NUMBER, pop, pushnil, tonumber, type } from "./lua";
import { spend, VALUE_WORK } from "./work";

/** How many items the table had that highestIndex() has looked at. */
export let itemsSeen: f64 = 0;

/** The highest index of the table on top, 0 where it is empty; -1: it has other keys. */
export function highestIndex(state: u32): f64 {
  let most: f64 = 0;
  itemsSeen = 0;
  pushnil(state);
  while (next(state, -2) != 0) {
    spend(VALUE_WORK);
    const key = type(state, -2) == NUMBER ? tonumber(state, -2) : 0;
    if (key < 1 || floor(key) != key) {
      pop(state, 2);
      return -1;
    }
    if (key > most) most = key;
    itemsSeen++;
    pop(state, 1);
  }
  return most;
}
