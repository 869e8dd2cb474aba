<?php

declare(strict_types=1);

namespace Quell\Mailer;

/** @internal Which mail a QuellTransport checks. */
enum Coverage
{
    /** All mail, with settings that were written for this transport. */
    case Own;
    /** All mail, with the settings for all of Laravel's mailers. */
    case Shared;
    /** Marketing mail, with the settings of another mailer. Other mail passes unchanged. */
    case Marketing;
    /** No mail: the transport only passes each message's origins to the transports inside it. */
    case None;
}
