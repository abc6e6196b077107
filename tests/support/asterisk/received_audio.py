"""Records when each party of softphones.py receives sound. The parties themselves send only silence."""

import selectors
import threading
import time

from support.asterisk.softphones import bound_socket

RTP_HEADER_BYTES, PCMU = 12, 0
PAUSE = 2  # Seconds of silence that separate two sounds.


def is_loud(samples):
    """A u-law sample is a sign bit and an inverted magnitude."""
    return min(sample & 0x7f for sample in samples) < 0x50


class ReceivedAudio:
    """Within a `with` block, each party gets the RTP of its new calls on a port of its own.

    `sounds` has the times at which a party's sounds began, and `receivers` the parties that got any audio."""

    def __init__(self, phones):
        self.sounds, self.receivers = {}, set()
        self._phones, self._last_loud, self._closing = phones, {}, False
        self._selector, self._thread = selectors.DefaultSelector(), threading.Thread(target=self._listen, daemon=True)

    def __enter__(self):
        for party in self._phones:
            media = bound_socket()
            self._selector.register(media, selectors.EVENT_READ, party)
            party.media_port = media.getsockname()[1]
        self._thread.start()
        return self

    def __exit__(self, *_):
        self._closing = True
        self._thread.join()
        for key in self._selector.get_map().values():
            key.data.media_port = None
            key.fileobj.close()
        self._selector.close()

    def counts(self):
        return {name: len(times) for name, times in list(self.sounds.items())}

    def _listen(self):
        while not self._closing:
            for key, _ in self._selector.select(0.1):
                self._receive(key.data, *key.fileobj.recvfrom(2048))

    def _receive(self, party, packet, sender):
        """Ignores RTCP, and what another test's Asterisk sends to a previous owner of the port."""
        if packet[1] & 0x7f != PCMU or all(each.audio_port != sender[1] for each in list(party.dialogs.values())):
            return
        self.receivers.add(party.name)
        if is_loud(packet[RTP_HEADER_BYTES:]):
            now = time.monotonic()
            if now - self._last_loud.get(party.name, 0) > PAUSE:
                self.sounds[party.name] = [*self.sounds.get(party.name, []), now]
            self._last_loud[party.name] = now
