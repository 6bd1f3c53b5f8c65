/** Every way of moving data, between every pair of modes for which it exists. */
import { ALL_ROWS, SMALL_DATA, testRows } from "./table.ts";

testRows(ALL_ROWS, SMALL_DATA);
