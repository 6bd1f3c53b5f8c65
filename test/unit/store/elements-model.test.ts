// Compares the kernel's collections with plain objects, with one seed for each size.
import { compareWithModels } from "./elements-model.ts";

compareWithModels([0, 1, 2]);
