/* The version of the DAOS API that this library implements. */
/* @declarations */
