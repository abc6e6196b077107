"""A TCP proxy on loopback that adds a fixed latency in each direction, to simulate a long-distance link."""

import asyncio
import contextlib
import threading


class DelayProxy:
    def __init__(self, to_port: int, one_way_s: float) -> None:
        self._to_port, self._one_way_s = to_port, one_way_s
        self._loop = asyncio.new_event_loop()
        self._server = self._loop.run_until_complete(asyncio.start_server(self._serve, "127.0.0.1"))
        self._thread = threading.Thread(target=self._loop.run_forever)
        self.port: int = self._server.sockets[0].getsockname()[1]

    def __enter__(self) -> "DelayProxy":
        self._thread.start()
        return self

    def __exit__(self, *_: object) -> None:
        asyncio.run_coroutine_threadsafe(self._close(), self._loop).result()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()

    async def _close(self) -> None:
        """Stop listening and wait for the relay tasks. Both ends of every connection must already be closed."""
        self._server.close()
        await asyncio.gather(*asyncio.all_tasks() - {asyncio.current_task()})

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        try:
            far_reader, far_writer = await asyncio.open_connection("127.0.0.1", self._to_port)
        except ConnectionError:  # The target node is not listening yet; its peer will reconnect.
            writer.close()
            return
        await asyncio.gather(self._relay(reader, far_writer), self._relay(far_reader, writer))
        writer.close()
        far_writer.close()

    async def _relay(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with contextlib.suppress(ConnectionError):
            while data := await reader.read(1 << 16):
                self._loop.call_later(self._one_way_s, writer.write, data)
        await asyncio.sleep(self._one_way_s)
        with contextlib.suppress(OSError):
            writer.write_eof()  # As on a real link, the other direction stays open.
