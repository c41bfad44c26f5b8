"""Datasets and checkpoints with PyTorch. It is too large for CI, so pytest collects this file only when it is named."""

import pytest
import torch
from torch.utils.data import DataLoader

from pydaos.torch import Checkpoint, Dataset, IterableDataset


@pytest.mark.parametrize("kind", [Dataset, IterableDataset])
@pytest.mark.parametrize(("method", "initializes"), [("fork", True), ("fork", False), ("spawn", True)])
def test_workers_load_each_sample_once(kind, method, initializes):
    dataset = kind("tank", "home", "/wide", transform_fn=int)
    initialize = dataset.worker_init if initializes else None
    loader = DataLoader(dataset, batch_size=3, num_workers=2, multiprocessing_context=method, worker_init_fn=initialize)
    assert sorted(torch.cat(list(loader)).tolist()) == list(range(20))


def test_torch_saves_and_loads_a_checkpoint(name):
    checkpoint, state = Checkpoint("tank", "home", f"/{name}", transfer_chunk_size=1 << 20), torch.nn.Linear(1000, 1000).state_dict()
    with checkpoint.writer("model.pt") as writer:
        torch.save(state, writer)
    torch.testing.assert_close(torch.load(checkpoint.reader("model.pt")), state)
