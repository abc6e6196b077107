<?php

declare(strict_types=1);

namespace FreePBX\modules\Tally;

/**
 * Passes the console's requests to the node, and adds the module's token, which so never reaches a browser. In place of
 * a token, the console gets a random value that is valid only together with its FreePBX session.
 */
class ConsoleProxy
{
    private const MENU_ITEM = 'tallyconsole';
    /** The node ends a query after a minute, and an upload after ten. */
    private const QUERY_SECONDS = 90;
    private const UPLOAD_SECONDS = 660;
    private const REQUEST_HEADERS = ['content-type', 'idempotency-key', 'tally-operation'];
    private const RESPONSE_HEADERS =
        '/^(content-(type|security-policy)|x-[\w-]+|referrer-policy|cache-control|retry-after|tally-[\w-]+):/i';

    private Node $node;

    public function __construct(Node $node)
    {
        $this->node = $node;
    }

    /** Returns the page of the menu item, which opens the console. */
    public function signIn(): string
    {
        try {
            $this->node->request('GET', 'status');
        } catch (Failure $failure) {
            return '<h1>Tally Console</h1>' . Html::alert('danger', $failure->getMessage());
        }
        $pass = $_SESSION['tally_pass'][Request::user()] ??= bin2hex(random_bytes(16));
        return "<script>sessionStorage.setItem('token', '$pass'); sessionStorage.setItem('from-menu', 'yes'); "
            . "location.replace('modules/tally/console/index.php/' + location.hash);</script>";
    }

    /** Returns what follows `display=` in a link to the phone's page. Without the console, it is the module's page. */
    public static function displayOf(string $phone): string
    {
        $view = $phone === '' ? '' : '#phone?of=' . rawurlencode($phone);
        return Installation::hasConsole() ? self::MENU_ITEM . $view : 'tally';
    }

    /** Responds to a request for console/index.php. */
    public function serve(object $freepbx): void
    {
        $method = $_SERVER['REQUEST_METHOD'];
        $target = explode('/console/index.php', $_SERVER['REQUEST_URI'], 2)[1] ?? '';
        $headers = array_change_key_case(getallheaders());
        $isFile = $method === 'GET' && preg_match('~^/(\w+\.(js|css))?$~D', $target);
        if (!self::isLoggedIn($freepbx)) {
            self::refuse(403, 'Log in to FreePBX as a user who may open Tally Console.', $target === '/');
        } elseif (!$isFile && !(preg_match('~^/v1/[!-\~]*$~D', $target) && self::isFromConsole($headers))) {
            self::refuse(403, "Open the console again from FreePBX's menu.");
        } elseif ($method === 'GET' && preg_match('~^/v1/freepbx\??$~D', $target)) {
            self::describe($freepbx->Tally->pbx());
        } else {
            self::keepAlive($method, $headers);
            try {
                // The console says that the node is down as soon as a request for its status fails.
                $isQuick = $isFile || preg_match('~^/v1/(status|token)\b~', $target);
                $this->forward($method, $target, $headers, $isQuick ? Node::TIMEOUT_SECONDS : self::QUERY_SECONDS);
            } catch (Failure $failure) {
                self::refuse(503, $failure->getMessage(), $target === '/');
            }
        }
    }

    private static function isLoggedIn(object $freepbx): bool
    {
        $user = $_SESSION['AMP_user'] ?? null;
        $timeout = (int) $freepbx->Config->get('SESSION_TIMEOUT');
        return $user instanceof \ampuser && $user->checkSection(self::MENU_ITEM)
            && ($timeout === 0 || ($user->_lastactivity ?? 0) + $timeout >= time())
            && $freepbx->Modules->checkStatus('tally');
    }

    /** Another site can make the browser send the session's cookie, but not this header. */
    private static function isFromConsole(array $headers): bool
    {
        $pass = $_SESSION['tally_pass'][Request::user()] ?? null;
        return $pass !== null && hash_equals("Bearer $pass", $headers['authorization'] ?? '')
            && ($headers['sec-fetch-site'] ?? 'same-origin') === 'same-origin';
    }

    /**
     * Resets the session's idle time after a change, or if the console reports the user's input. Polls do not count.
     * The session is locked only for this write, because FreePBX's pages would wait for a long query.
     */
    private static function keepAlive(string $method, array $headers): void
    {
        if (($method !== 'GET' || isset($headers['tally-active'])) && session_start()) {
            // The user may have logged out since the session was read.
            if (isset($_SESSION['AMP_user'])) {
                $_SESSION['AMP_user']->_lastactivity = time();
            }
            session_write_close();
        }
    }

    /** Responds with what only FreePBX knows: the user's whole name, the prepaid phones and the site's prefix. */
    private static function describe(Pbx $pbx): void
    {
        $globals = array_map('strtolower', $pbx->configuredGlobals()) + ['SITE' => '', 'PREPAID' => ''];
        $site = $globals['SITE'];
        $phones = array_map(
            fn (string $name) => substr($name, 0, strlen($site)) === $site ? $name : $site . $name,
            preg_split('/[,&\s]/', $globals['PREPAID'], -1, PREG_SPLIT_NO_EMPTY)
        );
        header('Content-Type: application/json');
        header('Cache-Control: no-store');
        $facts = ['user' => Request::user(), 'prepaid' => $phones] + ($site !== '' ? ['site' => $site] : []);
        echo json_encode($facts, JSON_INVALID_UTF8_SUBSTITUTE);
    }

    /** @param bool $isPage Lead the browser to the menu item instead, which shows FreePBX's login or the error. */
    private static function refuse(int $status, string $detail, bool $isPage = false): void
    {
        if ($isPage) {
            header('Location: ../../../../config.php?display=' . self::MENU_ITEM, true, 303);
            return;
        }
        header('Content-Type: application/problem+json', true, $status);
        header('Cache-Control: no-store');
        echo json_encode(['status' => $status, 'detail' => $detail], JSON_INVALID_UTF8_SUBSTITUTE);
    }

    /** Streams both bodies, because an import and its response can exceed PHP's memory limit. */
    private function forward(string $method, string $target, array $headers, int $seconds): void
    {
        $passed = ['Expect:'];
        foreach (array_intersect_key($headers, array_flip(self::REQUEST_HEADERS)) as $name => $value) {
            $passed[] = "$name: $value";
        }
        $curl = $this->node->prepare($method, $target, $passed);
        $length = (int) ($headers['content-length'] ?? 0);
        if ($length > 0) {
            $seconds = strpos($target, '/v1/imports/') === 0 ? self::UPLOAD_SECONDS : $seconds;
            curl_setopt_array($curl, [CURLOPT_UPLOAD => true, CURLOPT_INFILESIZE => $length,
                                      CURLOPT_INFILE => fopen('php://input', 'rb')]);
        }
        while (ob_get_level() > 0) {
            ob_end_clean();
        }
        $hasBegun = false;
        $isRevoked = fn (): bool => in_array(curl_getinfo($curl, CURLINFO_RESPONSE_CODE), [401, 429], true);
        curl_setopt_array($curl, [
            CURLOPT_TIMEOUT => $seconds,
            CURLOPT_HEADERFUNCTION => function ($curl, string $line): int {
                if (preg_match(self::RESPONSE_HEADERS, $line)) {
                    header(rtrim($line), true, curl_getinfo($curl, CURLINFO_RESPONSE_CODE));
                }
                return strlen($line);
            },
            CURLOPT_WRITEFUNCTION => function ($curl, string $bytes) use (&$hasBegun, $isRevoked): int {
                if (!$isRevoked()) {
                    $hasBegun = true;
                    echo $bytes;
                }
                return strlen($bytes);
            }]);
        if (curl_exec($curl) === false && !$hasBegun) {
            throw Node::unreachable($method, curl_error($curl));
        }
        // The status 401 would make the console ask the user for a token.
        if ($isRevoked()) {
            throw Node::revoked();
        }
    }
}
