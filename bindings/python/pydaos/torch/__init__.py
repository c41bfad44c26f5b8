"""Datasets and checkpoints for PyTorch, in POSIX containers. Importing this needs no PyTorch."""

from ._checkpoint import Checkpoint, WriteBuffer
from ._dataset import Dataset, IterableDataset

__all__ = ["Checkpoint", "Dataset", "IterableDataset", "WriteBuffer"]
