<?php

// Sends the newsletter with Symfony Mailer. ../newsletter.py describes the input and output.

declare(strict_types=1);

use Quell\Mailer\{QuellTransport, Settings};
use Symfony\Component\EventDispatcher\EventDispatcher;
use Symfony\Component\Mailer\SentMessage;
use Symfony\Component\Mailer\Transport\AbstractTransport;
use Symfony\Component\Mime\Email;

require_once 'Symfony/Component/Mailer/autoload.php';
spl_autoload_register(function (string $class): void {
    if (str_starts_with($class, 'Quell\\')) {
        $path = strtr(substr($class, 5), '\\', '/');
        require __DIR__ . "/../../../Clients/PHP/src$path.php";
    }
});

$events = new EventDispatcher();
// Encodes messages as the SMTP transport does.
$sink = new class ($events) extends AbstractTransport {
    public array $sent = [];

    public function __toString(): string
    {
        return 'smtp://sink';
    }

    protected function doSend(SentMessage $message): void
    {
        $this->sent[] = $message->toString();
    }
};
$checked = new QuellTransport($sink, $events, new Settings('marketing/news'));
$html = file_get_contents($argv[1]);
$cpuSeconds = function (): float {
    $used = getrusage();
    return $used['ru_utime.tv_sec'] + $used['ru_stime.tv_sec']
        + ($used['ru_utime.tv_usec'] + $used['ru_stime.tv_usec']) / 1e6;
};

while ($line = fgets(STDIN)) {
    [$usesQuell, $recipients] = json_decode($line);
    $sink->sent = [];
    $before = $cpuSeconds();
    foreach ($recipients as $to) {
        $email = (new Email())->from('news@example.com')->to($to)->subject('Sale');
        ($usesQuell ? $checked : $sink)->send($email->text('Hello')->html($html));
    }
    echo json_encode([$cpuSeconds() - $before, count($sink->sent), end($sink->sent)]), "\n";
}
