export { answerCall, fileModel, type FileAnswer, type FileCall, type FileNode, type FileTree } from './file_model.js';
export { FileClient, randomCall, type RandomBelow } from './random_calls.js';
export { compareWithNode } from './node_fs/comparison.js';
