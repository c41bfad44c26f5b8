// The pool and the container that every local system has.
export const POOL_LABEL = 'tank';
export const CONTAINER_LABEL = 'home';
