<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/** A client of the HTTP API of this machine's node. */
class Node
{
    /** Pages must say within five seconds that the node is down. */
    public const TIMEOUT_SECONDS = 3;

    /** @var ?array[] The output of `tallyctl config show`. */
    private ?array $settings = null;
    /** After one request has had no response, the others fail at once. */
    private ?Failure $outage = null;

    /** Sends `$json` as the body, if it is given, and returns the body of a successful response. */
    public function request(string $method, string $route, array $query = [], ?array $json = null): array
    {
        return $this->send($method, $route, $query, $json, []);
    }

    /** Like a POST with request(), but a repeat with the same key changes nothing more. */
    public function postOnce(string $key, string $route, array $query, array $json): array
    {
        return $this->send('POST', $route, $query, $json, ["Idempotency-Key: $key"]);
    }

    /** @param string[] $headers */
    private function send(string $method, string $route, array $query, ?array $json, array $headers): array
    {
        if ($this->outage) {
            throw $this->outage;
        }
        $target = "/v1/$route?" . http_build_query($query, '', '&', PHP_QUERY_RFC3986);
        $headers = $json === null ? $headers : [...$headers, 'Content-Type: application/json', 'Expect:'];
        $curl = $this->prepare($method, $target, $headers);
        if ($json !== null) {
            curl_setopt($curl, CURLOPT_POSTFIELDS, json_encode($json, JSON_UNESCAPED_UNICODE | JSON_UNESCAPED_SLASHES));
        }
        curl_setopt($curl, CURLOPT_RETURNTRANSFER, true);
        $body = curl_exec($curl);
        if ($body === false) {
            throw $this->outage = self::unreachable($method, curl_error($curl));
        }
        $result = json_decode($body, true);
        $status = curl_getinfo($curl, CURLINFO_RESPONSE_CODE);
        if ($status === 401 || $status === 429) {
            throw $this->outage = self::revoked();
        }
        if ($status !== 200 || !is_array($result)) {
            $refusal = new Refusal((is_array($result) ? $result : []) + ['detail' => "HTTP status $status"]);
            throw $status === 503 ? new Outage($refusal->getMessage()) : $refusal;
        }
        return $result;
    }

    /** Returns why the node is down, or null. A refused token is no outage, and the dashboard reports it. */
    public function outage(): ?Outage
    {
        try {
            $this->request('GET', 'status');
        } catch (Failure $failure) {
            return $failure instanceof Outage ? $failure : null;
        }
        return null;
    }

    /** Returns the items of all pages of a listing. */
    public function listAll(string $route, array $query = []): array
    {
        $pages = [];
        do {
            $page = $this->request('GET', $route, $query);
            $pages[] = $page[$route];
            $query['after'] = $page['last'] ?? '';
        } while ($page['more']);
        return array_merge(...$pages);
    }

    public static function unreachable(string $method, string $cause): Outage
    {
        return new Outage("Tally's node does not respond ($cause). "
            . ($method === 'GET' ? '' : 'The change may or may not have been saved. ')
            . 'As root, run: tallyctl status');
    }

    public static function revoked(): Failure
    {
        return new Failure("The node does not accept the module's token. " . Installation::setupAdvice());
    }

    /**
     * Returns a cURL handle for the request, with the module's token and the name of FreePBX's user.
     *
     * @param string[] $headers
     * @return resource|\CurlHandle
     */
    public function prepare(string $method, string $target, array $headers = [])
    {
        $api = $this->listener();
        // The node may listen on all addresses.
        $address = preg_replace(['/^0\.0\.0\.0:/', '/^\[::\]:/'], ['127.0.0.1:', '[::1]:'], $api['listen']);
        $headers[] = 'Authorization: Bearer ' . Installation::secret();
        if (Request::user() !== '') {
            $headers[] = 'Tally-User: ' . preg_replace('/[^!-~]/', '_', Request::user());
        }
        $curl = curl_init(($api['cert'] === '' ? 'http' : 'https') . "://$address$target");
        // Binding to the node's own address fails unless it is this machine's, so the token never crosses a network.
        // The certificate therefore needs no check, and may be self-signed, renewed, or issued for a public name.
        curl_setopt_array($curl, [
            CURLOPT_INTERFACE => 'host!' . trim(substr($address, 0, strrpos($address, ':')), '[]'),
            CURLOPT_SSL_VERIFYPEER => false, CURLOPT_SSL_VERIFYHOST => 0, CURLOPT_PROXY => '',
            CURLOPT_CUSTOMREQUEST => $method, CURLOPT_HTTPHEADER => $headers, CURLOPT_PATH_AS_IS => true,
            CURLOPT_CONNECTTIMEOUT => self::TIMEOUT_SECONDS, CURLOPT_TIMEOUT => self::TIMEOUT_SECONDS]);
        return $curl;
    }

    /** @return array<string, array> Each setting of a section of tally.conf has a `value`, and a `line` if it is set. */
    public function settings(string $section): array
    {
        try {
            $all = $this->settings ??= Installation::tallyctl('config show', 1);
        } catch (Failure $failure) {
            // Without its programs or with an invalid tally.conf, the node cannot start either.
            throw new Outage($failure->getMessage());
        }
        return array_column(array_filter($all, fn (array $each) => $each['section'] === $section), null, 'name');
    }

    /** The address is not stored, because `tallyctl token --lan` or the administrator may change it. */
    private function listener(): array
    {
        $api = array_column($this->settings('api'), 'value', 'name');
        if (($api['listen'] ?? '') === '') {
            throw new Failure("The node's HTTP API is off. " . Installation::setupAdvice());
        }
        return $api;
    }
}
