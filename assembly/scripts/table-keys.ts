// Determines whether a Lua table is an array, that is, whether all its keys are positive integers.

import { next, NUMBER, pop, pushnil, tonumber, type } from "./lua";
import { spend, VALUE_WORK } from "./work";

/** The number of elements that the last call of highestIndex() counted. */
export let itemsSeen: f64 = 0;

/**
 * Returns the highest index of the table on top of the stack, 0 if it is empty, or -1 if it has a
 * key that is not a positive integer.
 */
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
