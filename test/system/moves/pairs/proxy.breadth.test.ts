import { testPairsFrom } from "../table.ts";

testPairsFrom("proxy");
