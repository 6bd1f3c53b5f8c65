// Runs elements-model.test.ts with more seeds and longer runs.
import { compareWithModels } from "./elements-model.ts";

compareWithModels([0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
