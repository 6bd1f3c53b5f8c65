// Data directories that a node of the previous release has filled, or still uses.
import { PREVIOUS } from "./package/released.ts";
import { testDirectoriesOf } from "./package/released-directories.ts";

testDirectoriesOf(PREVIOUS.release);
